# Runs a satellite on every host. The Nomad agents require privileged containers (plugin "docker" {
# config { allow_privileged = true } }), the DRBD kernel module on the host, and:
#   host_volume "dev"     { path = "/dev" }
#   host_volume "udev"    { path = "/run/udev" }
#   host_volume "linstor" { path = "/var/lib/linstor.d" }
job "linstor-satellite" {
  datacenters = ["dc1"]
  type        = "system"

  group "satellite" {
    network {
      mode = "host"
    }

    volume "dev" {
      type   = "host"
      source = "dev"
    }
    volume "udev" {
      type      = "host"
      source    = "udev"
      read_only = true
    }
    volume "linstor" {
      type   = "host"
      source = "linstor"
    }

    task "satellite" {
      driver = "docker"
      config {
        image        = "holdfast-satellite:dev"
        privileged   = true
        network_mode = "host"
      }
      volume_mount {
        volume      = "dev"
        destination = "/dev"
      }
      volume_mount {
        volume      = "udev"
        destination = "/run/udev"
        read_only   = true
      }
      volume_mount {
        volume      = "linstor"
        destination = "/var/lib/linstor.d"
      }
      resources {
        cpu    = 200
        memory = 256
      }
    }
  }

  # Resumes I/O and thaws file systems if the satellite's allocation is killed during a snapshot.
  group "watchdog" {
    volume "dev" {
      type   = "host"
      source = "dev"
    }
    volume "linstor" {
      type   = "host"
      source = "linstor"
    }

    task "watchdog" {
      driver = "docker"
      config {
        image        = "holdfast-satellite:dev"
        args         = ["watchdog"]
        privileged   = true
        network_mode = "host"
      }
      volume_mount {
        volume      = "dev"
        destination = "/dev"
      }
      volume_mount {
        volume      = "linstor"
        destination = "/var/lib/linstor.d"
      }
      resources {
        cpu    = 20
        memory = 256
      }
    }
  }
}
