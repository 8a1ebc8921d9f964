# Written by Holdfast; changes are lost.
# holdfast 1.0
# node gamma, host n3

resource "web" {
    options {
        quorum majority;
        on-no-quorum "io-error";
    }
    net {
        cram-hmac-alg "sha1";
        shared-secret "c2VjcmV0c2VjcmV0c2Vj";
    }
    on "n3" {
        volume 0 {
            disk none;
            # tiebreaker needs DRBD 9.3.1 and drbd-utils 9.34.0
            meta-disk internal;
            device minor 1000;
        }
        node-id 2;
    }
    on "n1" {
        volume 0 {
            disk "/dev/drbd/this/is/not/used";
            # tiebreaker needs DRBD 9.3.1 and drbd-utils 9.34.0
            meta-disk internal;
            device minor 1000;
        }
        node-id 0;
    }
    on "n2" {
        volume 0 {
            disk "/dev/drbd/this/is/not/used";
            # tiebreaker needs DRBD 9.3.1 and drbd-utils 9.34.0
            meta-disk internal;
            device minor 1000;
        }
        node-id 1;
    }
    on "n4" {
        volume 0 {
            disk none;
            # tiebreaker needs DRBD 9.3.1 and drbd-utils 9.34.0
            meta-disk internal;
            device minor 1000;
        }
        node-id 3;
    }
    connection {
        host "n3" address ipv4 10.0.0.3:7002;
        host "n1" address ipv4 10.0.0.1:7000;
    }
    connection {
        host "n3" address ipv4 10.0.0.3:7002;
        host "n2" address ipv4 10.0.0.2:7001;
    }
    connection {
        host "n3" address ipv4 10.0.0.3:7002;
        host "n4" address ipv4 10.0.0.4:7000;
    }
}
