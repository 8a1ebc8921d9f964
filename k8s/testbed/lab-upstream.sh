#!/usr/bin/env bash
# Scenario: Kubernetes' external storage suite, on replicated volumes in the lab. It is too slow for make k8s-lab.
exec "$(dirname "$0")/lab.sh" lab/10-install.sh lab/upstream.sh
