# shellcheck shell=bash
# A claim is deleted by mistake.
new_claim orders xfs 300Mi
consumer orders
write orders unpaid
remove orders
shows 'default .*orders' plugin trash list
plugin restore-claim default/orders >/dev/null
consumer orders
contains orders unpaid
step "one command restored a deleted claim from the trash"
