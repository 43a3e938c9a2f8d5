#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Validates the Compose file with Compose itself, and the Kubernetes manifests with a real API server,
# strictly and under the "restricted" Pod Security Standard. No container is started. The server runs
# in a network namespace of its own.
set -eu
cd "$(dirname "$0")/.."
files=deploy/container

if [ "${1:-}" != --inside ]; then
    tests/deps.sh --tools docker-compose etcd kube-apiserver kubectl openssl ip
    exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc \
        tests/container_manifests.sh --inside
fi

docker-compose -f $files/compose.yaml config --quiet

folder=$PWD/build/manifests
rm -rf "$folder"
mkdir -p "$folder"
ip link set lo up
openssl genrsa -out "$folder/key" 2048 2>/dev/null
echo 'test,test,test,system:masters' >"$folder/tokens"
etcd --data-dir "$folder/etcd" --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379 >"$folder/etcd.log" 2>&1 &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir "$folder" --bind-address 127.0.0.1 \
    --advertise-address 127.0.0.1 --endpoint-reconciler-type none --token-auth-file "$folder/tokens" \
    --service-cluster-ip-range 10.0.0.0/24 --service-account-issuer test \
    --service-account-key-file "$folder/key" --service-account-signing-key-file "$folder/key" \
    >"$folder/server.log" 2>&1 &

control() {
    KUBECONFIG=/dev/null kubectl --server https://127.0.0.1:6443 --token test \
        --certificate-authority "$folder/apiserver.crt" --cache-dir "$folder/cache" "$@"
}

tries=120
until control get --raw /readyz >/dev/null 2>&1; do
    tries=$((tries - 1))
    [ $tries -gt 0 ] || {
        echo "the API server does not start: see $folder"
        exit 1
    }
    sleep 1
done
control create namespace quorate
control label namespace quorate pod-security.kubernetes.io/warn=restricted
control apply -n quorate --validate=strict --warnings-as-errors \
    -f $files/kubernetes.yaml -f $files/kubernetes-bootstrap.yaml -f $files/kubernetes-backup.yaml
