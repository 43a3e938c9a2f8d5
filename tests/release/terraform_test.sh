#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Terraform's AWS provider creates, changes and destroys a table with indexes, and each plan after an
# apply is empty. Terraform runs in a network namespace in which only the node is reachable.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/netns.sh
. tests/lib/netns.sh
TERRAFORM_PLUGINS=${TERRAFORM_PLUGINS:-$PWD/build/tools/plugins}
[ -d "$TERRAFORM_PLUGINS" ] || net_skip 'the AWS provider is not installed (make release-check installs it)'
need terraform
net_begin 1
net_node 1 --http 127.0.0.1:8000
net_wait 'the cluster' 60 net_in 1 "$QUORATE_BIN/quorate" cluster init --nodes 1 --replicas 1 \
    --shards 4 -e 10.77.0.1:7400

mkdir "$TMPDIR/tf"
cat >"$TMPDIR/tf/main.tf" <<'END'
provider "aws" {
  region                      = "us-east-1"
  access_key                  = "any"
  secret_key                  = "any"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  endpoints {
    dynamodb = "http://127.0.0.1:8000"
  }
}

variable "changed" { type = bool }

resource "aws_dynamodb_table" "links" {
  name           = "links"
  hash_key       = "code"
  range_key      = "version"
  billing_mode   = var.changed ? "PAY_PER_REQUEST" : "PROVISIONED"
  read_capacity  = var.changed ? null : 5
  write_capacity = var.changed ? null : 5
  tags           = var.changed ? { team = "web" } : { team = "core", stage = "test" }
  dynamic "attribute" {
    for_each = ["code", "version", "created", var.changed ? "url" : "owner"]
    content {
      name = attribute.value
      type = "S"
    }
  }
  local_secondary_index {
    name            = "by_created"
    range_key       = "created"
    projection_type = "KEYS_ONLY"
  }
  global_secondary_index {
    name            = var.changed ? "by_url" : "by_owner"
    hash_key        = var.changed ? "url" : "owner"
    projection_type = "ALL"
    read_capacity   = var.changed ? null : 5
    write_capacity  = var.changed ? null : 5
  }
  ttl {
    enabled        = var.changed
    attribute_name = var.changed ? "expires" : null
  }
}

resource "aws_dynamodb_table_item" "home" {
  table_name = aws_dynamodb_table.links.name
  hash_key   = "code"
  range_key  = "version"
  item       = jsonencode({ code = { S = "home" }, version = { S = "1" }, url = { S = "/" } })
}
END

run() {
    net_in 1 env HOME="$TMPDIR" CHECKPOINT_DISABLE=1 AWS_EC2_METADATA_DISABLED=true \
        timeout 300 terraform -chdir="$TMPDIR/tf" "$@" -input=false -no-color >"$TMPDIR/out" 2>&1 &&
        return
    echo "FAIL: terraform $*"
    tail -n 60 "$TMPDIR/out"
    exit 1
}

run init -plugin-dir="$TERRAFORM_PLUGINS"
for changed in false true; do
    run apply -auto-approve -var changed=$changed
    run plan -detailed-exitcode -var changed=$changed
done
run destroy -auto-approve -var changed=true
grep -q 'Resources: 2 destroyed' "$TMPDIR/out"
