# Runs the CSI driver on every host. The cluster's node names must match the host names.
# The item "token" of the Nomad variable nomad/jobs/linstor-csi must hold a token with the role provisioner.
job "linstor-csi" {
  datacenters = ["dc1"]
  type        = "system"

  group "csi" {
    network {
      mode = "host"
    }

    task "csi-plugin" {
      driver = "docker"
      config {
        image        = "holdfast-csi:dev"
        privileged   = true
        network_mode = "host"
        args = [
          "--csi-endpoint=unix:///csi/csi.sock",
          "--node=${attr.unique.hostname}",
          "--linstor-endpoint=${CONTROLLER}",
          "--bearer-token=${NOMAD_SECRETS_DIR}/token",
        ]
      }
      template {
        data        = <<EOF
{{ range nomadService "linstor-api" }}CONTROLLER=http://{{ .Address }}:{{ .Port }}{{ end }}
EOF
        destination = "local/controller.env"
        env         = true
      }
      template {
        data                 = <<EOF
{{ with nomadVar "nomad/jobs/linstor-csi" }}{{ .token }}{{ end }}
EOF
        destination          = "secrets/token"
        perms                = "0600"
        error_on_missing_key = true
      }
      csi_plugin {
        id        = "linstor.csi.linbit.com"
        type      = "monolith"
        mount_dir = "/csi"
      }
      resources {
        cpu    = 100
        memory = 128
      }
    }
  }
}
