# Written by Holdfast; changes are lost.
# holdfast 1.0
# node alpha, host n1

resource "web" {
    handlers {
        split-brain "/usr/bin/mail -s \"split \\ brain\" root";
    }
    options {
        quorum majority;
        on-no-quorum "io-error";
        max-io-depth 4294967295;
    }
    net {
        cram-hmac-alg "sha1";
        shared-secret "c2VjcmV0c2VjcmV0c2Vj";
        verify-alg "crct10dif"; # overrides value 'sha1' from RD (web)
        allow-two-primaries yes;
        load-balance-paths yes;
    }
    disk {
        on-io-error "detach";
    }
    on "n1" {
        volume 0 {
            disk "/dev/vg/web_00000";
            tiebreaker yes;
            disk {
                discard-zeroes-if-aligned yes; # overrides value 'no' from N (alpha })
                block-size 4096;
                discard-granularity 65536;
            }
            meta-disk internal;
            device minor 1000;
        }
        node-id 0;
    }
    on "n2" {
        volume 0 {
            disk "/dev/drbd/this/is/not/used";
            tiebreaker yes;
            disk {
                discard-granularity 65536;
            }
            meta-disk internal;
            device minor 1000;
        }
        node-id 1;
    }
    on "n3" {
        volume 0 {
            disk none;
            tiebreaker yes;
            meta-disk internal;
            device minor 1000;
        }
        node-id 2;
    }
    connection {
        disk {
            resync-without-replication no;
        }
        host "n1" address ipv4 10.0.0.1:7000;
        host "n2" address ipv4 10.0.0.2:7001;
    }
    connection {
        disk {
            resync-without-replication no;
        }
        host "n1" address ipv4 10.0.0.1:7000;
        host "n3" address ipv4 10.0.0.3:7002;
    }
}
