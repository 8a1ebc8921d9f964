# Runs the controller in Nomad. Its database is stored in a directory on one host. With several hosts,
# use an external database; see docs/operations/databases.md. The Nomad agent requires:
#   host_volume "linstor-db"    { path = "/var/lib/linstor" }
#   host_volume "linstor-token" { path = "/var/lib/holdfast-controller" }
job "linstor-controller" {
  datacenters = ["dc1"]
  type        = "service"

  group "controller" {
    network {
      mode = "host"
      port "api" {
        static = 3370
      }
    }

    service {
      name     = "linstor-api"
      provider = "nomad"
      port     = "api"
      check {
        type     = "http"
        path     = "/health"
        interval = "10s"
        timeout  = "3s"
      }
    }

    volume "linstor-db" {
      type   = "host"
      source = "linstor-db"
    }

    # Holds root's API token, which the holdfast command on that host uses.
    volume "linstor-token" {
      type   = "host"
      source = "linstor-token"
    }

    task "controller" {
      driver = "docker"
      config {
        image        = "holdfast-controller:dev"
        network_mode = "host"
        ports        = ["api"]
      }
      volume_mount {
        volume      = "linstor-db"
        destination = "/var/lib/linstor"
      }
      volume_mount {
        volume      = "linstor-token"
        destination = "/var/lib/holdfast-controller"
      }
      resources {
        cpu    = 200
        memory = 256
      }
    }
  }
}
