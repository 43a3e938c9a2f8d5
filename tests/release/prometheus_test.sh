#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Follows the deployment and monitoring guides, and then runs prometheus.sh on that cluster.
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/need.sh
. tests/lib/need.sh
need prometheus promtool prometheus-node-exporter
SCRAPE=yes exec tests/system/packaging/deploy_test.sh
