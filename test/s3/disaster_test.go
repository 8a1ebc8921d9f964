package s3

import (
	"bytes"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const backupsPath = "/v1/remotes/offsite/backups"

// TestDisasterExercise follows docs/howto/protect-backups.md. An intruder has the cluster and all permissions on the
// bucket. A new cluster then restores everything with read-only credentials and the key.
func TestDisasterExercise(t *testing.T) {
	tools.Need(t, "losetup", "mkfs.xfs", "mount")
	onEachServer(t, func(t *testing.T, s *server) {
		key, err := age.GenerateHybridIdentity()
		noError(t, err)
		remote := v1.S3Remote{Bucket: "locked", EncryptionKey: key.String()}
		remote.Prefix, remote.LockDays = new("prod"), new(int32(1))
		want := map[string][]byte{"db": randomImage(8 << 20), "web": bytes.Repeat([]byte("page"), 1<<20)}
		var intrusion time.Time
		if !t.Run("lost cluster", func(t *testing.T) {
			h := newHost(t)
			h.addRemote(s, remote)
			h.backUpChains(s, want)
			// Some servers report times in whole seconds.
			intrusion = time.Now()
			h.await("the next second", func() bool { return time.Since(intrusion) > 1100*time.Millisecond })
			writeDevice(t, h.awaitDevice("db"), []byte("pay the ransom"))
			h.backUp("db")
			h.expectError("DELETE", backupsPath+"?all=true", "", "is locked until")
			s.vandalize(t)
		}) {
			return
		}
		s.enforce(t, readOnly())
		h := newHost(t)
		h.addRemote(s, v1.S3Remote{Bucket: "locked", S3Options: v1.S3Options{Prefix: remote.Prefix}})
		h.expectError("POST", backupsPath+"/restore-all", "{}", "does not have its key")
		remote.LockDays, remote.AsOf = nil, new(intrusion.Format(time.RFC3339Nano))
		var filter v1.BackupRestoreAll
		if strings.HasSuffix(t.Name(), "VersityGW") {
			// This server changes the time of a version when it is replaced, which is a documented limit of as_of.
			filter.Before, remote.AsOf = *remote.AsOf, nil
		}
		h.request("PUT", "/v1/remotes/s3/offsite", remote, nil)
		h.complete(backupsPath+"/restore-all", filter)
		for name, data := range want {
			if got, err := os.ReadFile(h.awaitDevice(name)); err != nil || !bytes.HasPrefix(got, data) {
				t.Errorf("the restored data of %s differs: %v", name, err)
			}
		}
	})
}

// backUpChains creates a full and an incremental backup of each volume, and changes the data in between. The second
// backup has a longer lock, as it would on a later day.
func (h *host) backUpChains(s *server, volumes map[string][]byte) {
	for name, data := range volumes {
		writeDevice(h.t, h.createVolume(name, 16), data)
		h.backUp(name)
	}
	h.request("PUT", "/v1/remotes/s3/offsite", v1.S3Remote{S3Options: v1.S3Options{LockDays: new(int32(5))}}, nil)
	for name, data := range volumes {
		clear(data[1<<20 : 2<<20])
		writeDevice(h.t, h.awaitDevice(name), data)
		if b := h.backUp(name); b.BasedOnID == "" {
			h.t.Fatalf("not incremental: %+v", b)
		}
	}
	// A backup is listed as soon as its manifest exists, and its claim is deleted after that.
	var versions []minio.ObjectInfo
	h.await("the deletion of the claims", func() bool {
		versions = s.versions(h.t)
		isClaim := func(o minio.ObjectInfo) bool { return strings.Contains(o.Key, ".claim-") }
		return !slices.ContainsFunc(versions, isClaim)
	})
	for _, o := range versions {
		stat, err := s.client.StatObject(h.t.Context(), "locked", o.Key, minio.StatObjectOptions{})
		until, _ := time.Parse(time.RFC3339, stat.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date"))
		if time.Until(until) < 4*24*time.Hour {
			h.t.Errorf("%s is locked until %v: %v", o.Key, until, err)
		}
	}
	if len(versions) != 4*len(volumes) {
		h.t.Errorf("the bucket has %d objects, want 4 for each volume", len(versions))
	}
}

func (s *server) versions(t *testing.T) []minio.ObjectInfo {
	return slices.Collect(s.client.ListObjectsIter(t.Context(), "locked",
		minio.ListObjectsOptions{Recursive: true, WithVersions: true}))
}

// vandalize tries to unlock and delete every object, overwrites it, and hides half of them behind delete markers.
func (s *server) vandalize(t *testing.T) {
	ctx := t.Context()
	for i, o := range s.versions(t) {
		_ = s.client.PutObjectRetention(ctx, "locked", o.Key, minio.PutObjectRetentionOptions{GovernanceBypass: true,
			VersionID: o.VersionID, Mode: new(minio.Governance), RetainUntilDate: new(time.Now().Add(time.Minute))})
		removal := minio.RemoveObjectOptions{VersionID: o.VersionID, GovernanceBypass: true}
		if s.client.RemoveObject(ctx, "locked", o.Key, removal) == nil {
			t.Errorf("%s was deleted", o.Key)
		}
		_, err := s.client.PutObject(ctx, "locked", o.Key, bytes.NewReader(make([]byte, o.Size)), o.Size,
			minio.PutObjectOptions{SendContentMd5: true})
		if noError(t, err); i%2 == 0 {
			noError(t, s.client.RemoveObject(ctx, "locked", o.Key, minio.RemoveObjectOptions{}))
		}
	}
}

// run starts an operation and waits for its end.
func (h *host) run(path string, body any) v1.Operation {
	h.t.Helper()
	var reply client.Reply
	var op v1.Operation
	h.request("POST", path, body, &reply.RCs)
	h.await(path, func() bool {
		h.request("GET", "/v1/operations/"+reply.Ref(v1.RefOperation), nil, &op)
		return op.State != v1.OperationRunning
	})
	return op
}

func (h *host) complete(path string, body any) {
	h.t.Helper()
	if op := h.run(path, body); op.State != v1.OperationSucceeded {
		h.t.Fatalf("%s: %+v: %+v", path, op, op.Problem)
	}
}

// TestForgedManifestFailsTheBackup writes the manifest of a locked backup while its data is being uploaded.
func TestForgedManifestFailsTheBackup(t *testing.T) {
	h, s := newHost(t), startServer(t)
	h.addRemote(s, v1.S3Remote{Bucket: "locked", S3Options: v1.S3Options{LockDays: new(int32(1))}})
	h.createVolume("db", 16)
	s.setFault(func(_ http.ResponseWriter, r *http.Request) bool {
		if isPartUpload(r) {
			key := strings.Replace(r.URL.Path, "/locked/db_00000", "db", 1) + ".meta"
			_, _ = s.client.PutObject(r.Context(), "locked", key, strings.NewReader("evil"), 4,
				minio.PutObjectOptions{SendContentMd5: true})
		}
		return false
	})
	op := h.run(backupsPath, v1.BackupCreate{RscName: "db"})
	if op.Problem == nil || !strings.Contains(op.Problem.Cause, "another client") {
		t.Errorf("got %+v with problem %+v", op, op.Problem)
	}
}
