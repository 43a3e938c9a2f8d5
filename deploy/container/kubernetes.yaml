# SPDX-License-Identifier: Apache-2.0
#
# Three nodes with TLS and access control. They need the Secret "quorate" and, to form a new cluster,
# kubernetes-bootstrap.yaml. See deploy/README.md.

# Gives each pod a DNS name. A pod is ready only in a cluster, and it needs the names to form one.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: quorate}
  ports:
    - {name: client, port: 7400}
---
# For clients: routes to ready pods only.
apiVersion: v1
kind: Service
metadata:
  name: quorate-client
spec:
  selector: {app.kubernetes.io/name: quorate}
  ports:
    - {name: client, port: 7400}
    - {name: https, port: 7402}
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: quorate}
---
# Only other nodes reach the peer and gossip ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: quorate}
  ingress:
    - ports: [{port: 7400}, {port: 7402}, {port: 6379}]
    # The client ports of processes 2 to 8. Add one for each further process.
    - ports: [{port: 7410}, {port: 7420}, {port: 7430}, {port: 7440}, {port: 7450}, {port: 7460}, {port: 7470}]
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: quorate}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # With OrderedReady, the first pod would wait for founders that are never started.
  podManagementPolicy: Parallel
  # A rolling update would ignore unready pods and the disruption budget. Delete each pod once
  # `quorate cluster can-stop` allows it.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app.kubernetes.io/name: quorate}
  template:
    metadata:
      labels: {app.kubernetes.io/name: quorate}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: quorate}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: quorate}
      containers:
        - name: quorate
          image: localhost/quorate
          imagePullPolicy: IfNotPresent
          # kubectl describe then shows why a node has exited, as after its disk was written off.
          terminationMessagePolicy: FallbackToLogsOnError
          envFrom:
            - configMapRef: {name: quorate-bootstrap, optional: true}
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: QUORATE_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: QUORATE_NODE_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: QUORATE_NODE_REPLACE
              valueFrom: {fieldRef: {fieldPath: "metadata.annotations['quorate/replace']"}}
            # The pod's address may be IPv4 or IPv6.
            - {name: QUORATE_NODE_LISTEN, value: "[::]:7400"}
            - {name: QUORATE_NODE_PEER, value: "[::]:7399"}
            - {name: QUORATE_NODE_GOSSIP, value: "[::]:7401"}
            - {name: QUORATE_NODE_HTTP, value: "[::]:7402"}
            - {name: QUORATE_NODE_REDIS, value: "[::]:6379"}
            # TLS verifies the DNS name. Nodes connect to the pod's address, because DNS can return
            # the previous one for some time after a restart.
            - name: QUORATE_NODE_ADVERTISE
              value: $(QUORATE_NODE_NAME).quorate.$(NAMESPACE).svc
            - name: QUORATE_NODE_ADVERTISE_PEER
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: QUORATE_NODE_ADVERTISE_GOSSIP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: QUORATE_NODE_JOIN
              value: >-
                quorate-0.quorate.$(NAMESPACE).svc
                quorate-1.quorate.$(NAMESPACE).svc
                quorate-2.quorate.$(NAMESPACE).svc
            - {name: QUORATE_NODE_MEMORY, value: 256M}
            - {name: QUORATE_NODE_SECRETS, value: /etc/quorate}
            # For: kubectl exec quorate-0 -- quorate ...
            - {name: QUORATE_ENDPOINTS, value: "$(QUORATE_NODE_ADVERTISE):7400"}
            - {name: QUORATE_SECRETS, value: /etc/quorate}
          ports:
            - {name: peer, containerPort: 7399}
            - {name: client, containerPort: 7400}
            - {name: gossip, containerPort: 7401}
            - {name: gossip-udp, containerPort: 7401, protocol: UDP}
            - {name: https, containerPort: 7402}
            - {name: redis, containerPort: 6379}
          # The ports open after the write-ahead log is replayed. /healthz needs no cluster.
          startupProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 2
            timeoutSeconds: 2
          # Keeps serving until the Service has stopped sending requests to the pod.
          lifecycle:
            preStop: {exec: {command: [sleep, "5"]}}
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
            - {name: secrets, mountPath: /etc/quorate, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: quorate, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
