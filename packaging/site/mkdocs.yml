# The documentation site; make site builds it. It works from a file:// URL and makes no external requests, so
# repo_url is not set: the theme would query GitHub's API.
site_name: Holdfast
docs_dir: ../../docs
exclude_docs: /man/
hooks: [hooks.py]

# A broken link or anchor, or a page that is missing from nav, fails the build.
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  custom_dir: theme
  font: false
  features: [content.code.copy, navigation.footer, navigation.top, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [assets/holdfast.css]
extra:
  polyfills: [assets/iframe-worker.js]

plugins:
  - offline
  - search:
      # Parts of property and configuration keys are words of their own.
      separator: '[\s\-_/.,:=()`"]+'

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

nav:
  - Overview: index.md
  - Tutorials:
      - tutorials/demo.md
      - tutorials/one-host.md
      - tutorials/first-cluster.md
      - tutorials/kubernetes.md
  - Concepts:
      - concepts/objects.md
      - concepts/replication.md
      - concepts/placement.md
      - concepts/layers.md
      - concepts/snapshots-and-backups.md
      - concepts/failure-handling.md
      - concepts/security.md
  - Operations:
      - operations/install-drbd.md
      - operations/install.md
      - operations/sizing.md
      - operations/tuning.md
      - operations/authentication.md
      - operations/certificates.md
      - operations/web-ui.md
      - operations/maintenance.md
      - operations/long-running.md
      - operations/replace-disk.md
      - operations/raid.md
      - operations/vdo.md
      - operations/replace-node.md
      - operations/upgrades.md
      - operations/controller-ha.md
      - operations/databases.md
      - operations/capacity.md
      - operations/scrub.md
      - operations/trash.md
      - operations/delete-protection.md
      - operations/disaster-recovery.md
      - operations/qos.md
      - operations/monitoring.md
      - operations/performance.md
      - operations/notifications.md
      - operations/troubleshooting.md
      - operations/runbooks.md
  - How-to guides:
      - howto/volumes.md
      - howto/replicated-volumes.md
      - howto/mount.md
      - howto/zones.md
      - howto/split-brain.md
      - howto/snapshots.md
      - howto/backups.md
      - howto/second-site.md
      - howto/protect-backups.md
      - howto/snapshot-hooks.md
      - howto/s3.md
      - howto/encryption.md
      - howto/replication-tls.md
      - operations/scripting.md
      - howto/cluster-as-a-file.md
      - howto/external-files.md
      - howto/services.md
      - howto/gateway.md
      - howto/shared-pools.md
      - howto/spdk.md
      - howto/amazon-ebs.md
      - howto/containers.md
      - howto/proxmox.md
      - howto/openstack.md
      - howto/opennebula.md
      - howto/cloudstack.md
      - howto/incus.md
      - howto/xcp-ng.md
      - howto/from-linstor.md
      - howto/kubernetes.md
      - howto/kubernetes-manifests.md
      - howto/kubernetes-migration.md
      - howto/kubernetes-eks.md
      - howto/kubernetes-openshift.md
  - Reference:
      - reference/commands.md
      - reference/configuration.md
      - reference/properties.md
      - reference/metrics.md
      - reference/alerts.md
      - reference/error-codes.md
      - reference/crds.md
      - reference/api.md
  - compatibility.md
  - known-limits.md
  - glossary.md
  - Design:
      - design/invariants.md
      - design/replication.md
      - design/node-trust.md
      - design/testing.md
      - design/torture.md
      - design/release-results.md
      - design/dependencies.md
  # hooks.py appends the decision records.
