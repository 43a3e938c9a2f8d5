# SPDX-License-Identifier: Apache-2.0
#
# Apply this with kubernetes.yaml the first time, and delete it once the cluster has formed.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-bootstrap
data:
  QUORATE_NODE_BOOTSTRAP: quorate-0,quorate-1,quorate-2
  QUORATE_NODE_BOOTSTRAP_SHARDS: "256"
