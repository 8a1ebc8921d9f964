package etcd

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// faultyKV sends the requests of the store through a fault injector.
type faultyKV struct {
	pb.KVClient
	faults *storetest.Faults
}

func inject[T any](ctx context.Context, f *storetest.Faults, send func(context.Context) (*T, error)) (*T, error) {
	finish := func(apply bool) {
		if apply {
			_, _ = send(context.WithoutCancel(ctx))
		}
	}
	if !f.ShouldPass(finish) {
		return nil, status.Error(codes.Unavailable, "connection reset")
	}
	return send(ctx)
}

func (k faultyKV) Txn(ctx context.Context, r *pb.TxnRequest, o ...grpc.CallOption) (*pb.TxnResponse, error) {
	return inject(ctx, k.faults, func(ctx context.Context) (*pb.TxnResponse, error) {
		return k.KVClient.Txn(ctx, r, o...)
	})
}

func (k faultyKV) Range(ctx context.Context, r *pb.RangeRequest, o ...grpc.CallOption) (*pb.RangeResponse, error) {
	return inject(ctx, k.faults, func(ctx context.Context) (*pb.RangeResponse, error) {
		return k.KVClient.Range(ctx, r, o...)
	})
}

func TestFaultAtEveryRequest(t *testing.T) {
	s := dbserver.Etcd(t, "--unsafe-no-fsync")
	var staged []store.Change
	for i := range maxOps + 1 {
		staged = append(staged, store.Change{Kind: "k", Key: strconv.Itoa(i), Data: []byte("1")})
	}
	storetest.Sweep{
		Open: func(t *testing.T, f *storetest.Faults) (store.Shared, store.Shared) {
			src := store.Source{URL: Scheme + s.Addr, Prefix: "/" + t.Name()}
			d := mustOpen(t, src)
			d.client.KV = clientv3.NewKVFromKVClient(faultyKV{pb.NewKVClient(d.client.ActiveConnection()), f}, d.client)
			return d, mustOpen(t, src)
		},
		Batches: [][]store.Change{staged, {{Kind: "k", Key: "0"}, {Kind: "k", Key: "1", Data: []byte("2")}}},
	}.Run(t)
}

// TestRejectedWriteKeepsChunks checks that a rejected write does not change which chunks the next write
// deletes.
func TestRejectedWriteKeepsChunks(t *testing.T) {
	d := mustOpen(t, store.Source{URL: Scheme + dbserver.Etcd(t).Addr})
	l, err := d.Lead(t.Context(), "a", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	large := []store.Change{{Kind: "k", Key: "a", Data: []byte(`"` + strings.Repeat("x", maxValueBytes) + `"`)}}
	if _, err := d.Apply(t.Context(), store.Lease{Holder: "b"}, 0, large); err == nil {
		t.Fatal("a write without the lease was accepted")
	}
	if _, err := d.Apply(t.Context(), l, 0, large); err != nil {
		t.Fatal(err)
	}
}
