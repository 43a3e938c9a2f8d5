# SPDX-License-Identifier: Apache-2.0
#
# Three nodes with TLS and access control on one machine. See deploy/README.md.
name: quorate

x-container: &container
  image: localhost/quorate
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  restart: unless-stopped
  depends_on:
    secrets: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, curl, -fsS, --cacert, /etc/quorate/ca.crt, "https://127.0.0.1:7402/readyz"]
    interval: 2s
    start_period: 1m

x-environment: &environment
  # Remove this line once the cluster has formed.
  QUORATE_NODE_BOOTSTRAP: n1,n2,n3
  QUORATE_NODE_JOIN: n1,n2,n3
  QUORATE_NODE_REPLACE: ${REPLACE:-}
  QUORATE_NODE_MEMORY: 256M
  QUORATE_NODE_REDIS: 0.0.0.0:6379
  QUORATE_NODE_SECRETS: /etc/quorate
  # For: docker compose exec n1 quorate ...
  QUORATE_ENDPOINTS: n1:7400,n2:7400,n3:7400
  QUORATE_SECRETS: /etc/quorate

services:
  secrets:
    <<: *container
    build: {context: ../.., dockerfile: deploy/container/Containerfile}
    entrypoint: [quorate, secrets, --shared, /var/lib/quorate, /etc/quorate, n1, n2, n3, localhost, 127.0.0.1]
    volumes: ["secrets:/etc/quorate", "ca:/var/lib/quorate"]
  n1:
    <<: *node
    environment: {<<: *environment, QUORATE_NODE_NAME: n1, QUORATE_NODE_ADVERTISE: n1}
    volumes: ["secrets:/etc/quorate:ro", "n1:/var/lib/quorate"]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402", "127.0.0.1:6379:6379"]
  n2:
    <<: *node
    environment: {<<: *environment, QUORATE_NODE_NAME: n2, QUORATE_NODE_ADVERTISE: n2}
    volumes: ["secrets:/etc/quorate:ro", "n2:/var/lib/quorate"]
  n3:
    <<: *node
    environment: {<<: *environment, QUORATE_NODE_NAME: n3, QUORATE_NODE_ADVERTISE: n3}
    volumes: ["secrets:/etc/quorate:ro", "n3:/var/lib/quorate"]

volumes: {ca: {}, secrets: {}, n1: {}, n2: {}, n3: {}}
