# Written by Holdfast; changes are lost.
# holdfast 1.0
# node alpha, host n1

resource "web" {
    options {
        quorum majority;
        on-no-quorum "io-error";
    }
    net {
        cram-hmac-alg "sha1";
        shared-secret "c2VjcmV0c2VjcmV0c2Vj";
    }
    on "n1" {
        volume 0 {
            disk "/dev/vg/web_00000";
            tiebreaker yes;
            meta-disk internal;
            device minor 1000;
        }
        node-id 0;
    }
    on "n2" {
        volume 0 {
            disk "/dev/drbd/this/is/not/used";
            tiebreaker yes;
            meta-disk internal;
            device minor 1000;
        }
        node-id 1;
    }
    on "n3" {
        volume 0 {
            disk none;
            tiebreaker no;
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
