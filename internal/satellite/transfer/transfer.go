// Package transfer moves the data of snapshots: to and from remotes for backups, and into new volumes for clones.
//
// This work takes hours, so it runs beside the agent's reconciliation, and saves its progress to resume after a
// restart. It reaches the storage only through the agent, which finds the devices and executes the steps that open
// them.
package transfer

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// transferLease is how long transfers continue without a request from a controller. A controller that aborted
// a transfer may have been unable to notify the node.
const transferLease = 5 * time.Minute

// Config holds the dependencies of a Manager.
type Config struct {
	// These fields are those of agent.Config.
	Host       hostio.Host
	Disks      hostio.DiskOpener
	Log        *slog.Logger
	StateDir   string
	OpenRemote func(link.Remote) (shipping.Store, error)
	Offer      func(streams map[string]shipping.Offered, ports []link.PortRange) (at link.Offer, stop func(), err error)
	Deliver    func(ctx context.Context, host string, port int, s shipping.Offered) error

	// FindSnapshot scans the storage for the device of a snapshot.
	FindSnapshot func(ctx context.Context, resource string, v link.ShipVolume, snapshot, uuid string) (Device, error)
	// RunSteps executes steps of a storage provider.
	RunSteps func(ctx context.Context, resource string, steps []provider.Step) error
	// WithRoom calls f, and purges trash if f needs its space.
	WithRoom func(ctx context.Context, resource string, f func() error) error
	// Problem converts an error for a report.
	Problem func(error) *v1.ApiCallRc
	// Go starts a goroutine for which the satellite waits when it stops. Lifetime ends at that time.
	Go       func(func()) error
	Lifetime context.Context
}

// Manager runs the transfers and the block copies of a node.
type Manager struct {
	cfg Config

	mu    sync.Mutex
	byID  map[string]*transfer
	lease *time.Timer
	// limiter limits the combined bandwidth of all transfers.
	limiter BandwidthLimiter
	// readers counts the transfers and copies that have a snapshot device open, by path. It is guarded by mu.
	readers map[string]int
	// swept is true once the progress files of earlier runs have been cleaned up.
	swept bool
}

// New returns a Manager.
func New(cfg Config) *Manager {
	return &Manager{cfg: cfg, byID: map[string]*transfer{}, limiter: NewBandwidthLimiter(), readers: map[string]int{}}
}

// addReaders changes the number of readers of a device, and returns the new number.
func (m *Manager) addReaders(path string, n int) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.readers[path] += n
	if m.readers[path] == 0 {
		delete(m.readers, path)
	}
	return m.readers[path]
}

// transfer is a job that has been started.
type transfer struct {
	m      *Manager
	job    link.ShipJob
	store  shipping.Store
	cancel context.CancelFunc
	// limiter enforces the job's share of its remote's bandwidth limit.
	limiter BandwidthLimiter
	// leaseExpired is true if the transfer was stopped because no controller renewed it. It is guarded by
	// Manager.mu.
	leaseExpired bool
	// totalBytes, readBytes and transferredBytes track the progress.
	totalBytes, readBytes, transferredBytes atomic.Int64

	mu       sync.Mutex
	finished bool
	volumes  []link.ShipVolumeReport
	offer    *link.Offer
	ports    map[string]int
	problem  *v1.ApiCallRc
	// destination receives the address of the node to which the offered streams must be sent.
	destination chan link.Delivery
}

// Ship sets the node's backup jobs. It starts new jobs and stops jobs that are no longer requested.
func (m *Manager) Ship(req link.ShipRequest) link.ShipResponse {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lease != nil {
		m.lease.Stop()
	}
	m.limiter.SetLimit(req.RateKiB)
	var out link.ShipResponse
	if !m.swept && len(req.Keep) == 0 {
		m.sweepProgress(req.Jobs)
		m.swept = true
	}
	for _, job := range req.Jobs {
		t, started := m.byID[job.ID]
		if started && t.leaseExpired {
			if !t.isFinished() {
				// Wait for the old transfer to stop, because two transfers would overwrite each other's data.
				out.Jobs = append(out.Jobs, link.ShipReport{ID: job.ID})
				continue
			}
			started = false
		}
		if !started {
			t = m.startTransfer(job)
			m.byID[job.ID] = t
		}
		t.limiter.SetLimit(job.RateKiB)
		t.sendTo(job.Deliver)
		out.Jobs = append(out.Jobs, t.report())
	}
	for id, t := range m.byID {
		isRequested := slices.ContainsFunc(req.Jobs, func(j link.ShipJob) bool { return j.ID == id })
		if isRequested || slices.Contains(req.Keep, id) {
			continue
		}
		t.cancel()
		if !t.isFinished() {
			out.CleaningUp = append(out.CleaningUp, id)
			continue
		}
		delete(m.byID, id)
		m.removeProgress(t.job)
	}
	slices.Sort(out.CleaningUp)
	if len(m.byID) > 0 {
		m.lease = time.AfterFunc(transferLease, m.expireTransfers)
	}
	return out
}

// expireTransfers stops all transfers. They resume if a controller requests them again.
func (m *Manager) expireTransfers() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.byID {
		t.leaseExpired = true
		t.cancel()
	}
}

func (m *Manager) startTransfer(job link.ShipJob) *transfer {
	job.Kind = link.ShipKind(strings.TrimSuffix(string(job.Kind), link.ShipExtended))
	t := &transfer{m: m, job: job, limiter: NewBandwidthLimiter(), destination: make(chan link.Delivery, 1)}
	t.limiter.SetLimit(job.RateKiB)
	for _, v := range job.Volumes {
		for _, o := range v.Objects {
			t.totalBytes.Add(o.Bytes)
		}
	}
	var ctx context.Context
	ctx, t.cancel = context.WithCancel(m.cfg.Lifetime)
	err := m.cfg.Go(func() { t.finish(t.run(ctx)) })
	if err != nil {
		t.finish(err)
	}
	return t
}

// finish records the result of the transfer. A transfer that is interrupted by the satellite's shutdown has
// no result, because a reported failure would abort a transfer that the next process can resume.
func (t *transfer) finish(err error) {
	if err != nil && t.m.cfg.Lifetime.Err() != nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.finished = true
	if err != nil {
		t.problem = t.m.cfg.Problem(err)
		t.m.cfg.Log.Warn("backup transfer failed", "res", t.job.Resource, "snapshot", t.job.Snapshot, "op",
			t.job.Kind, "err", err)
	}
	t.cancel()
}

func (t *transfer) isFinished() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.finished
}

func (t *transfer) report() link.ShipReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return link.ShipReport{
		ID:             t.job.ID,
		Done:           t.finished && t.problem == nil,
		Problem:        t.problem,
		Volumes:        slices.Clone(t.volumes),
		Offer:          t.offer,
		Ports:          t.ports,
		TotalKiB:       t.totalBytes.Load() / 1024,
		ReadKiB:        t.readBytes.Load() / 1024,
		TransferredKiB: t.transferredBytes.Load() / 1024,
	}
}

// run transfers the volumes sequentially, because one volume is enough to saturate the network.
func (t *transfer) run(ctx context.Context) error {
	if t.job.Kind == link.ShipOffer {
		return t.offerVolumes(ctx)
	}
	if t.m.cfg.OpenRemote == nil {
		return apierror.New(v1.FailImplementationError, "This satellite cannot access remotes.").
			Because("it was built without support for remotes").Fix("Use another node.")
	}
	var err error
	if t.store, err = t.m.cfg.OpenRemote(t.job.Remote); err != nil {
		return err
	}
	if l, ok := t.store.(shipping.Listener); ok {
		defer l.Close() // no more senders are expected
		t.mu.Lock()
		t.ports = l.Ports()
		t.mu.Unlock()
	}
	for _, v := range t.job.Volumes {
		var rep link.ShipVolumeReport
		switch t.job.Kind {
		case link.ShipUpload:
			if rep, err = t.upload(ctx, v); err == nil && t.job.Digest && rep.Sum == "" {
				err = t.addDigest(ctx, v, &rep)
			}
		case link.ShipDownload:
			rep, err = t.download(ctx, v)
		case link.ShipVerify:
			err = t.receive(ctx, v, nil, 0, downloadProgress{}, nil)
		default:
			err = apierror.New(v1.FailInvalidRequest, "Unknown backup job kind '%s'.", t.job.Kind).
				Because("this satellite is older than the controller").Fix("Update the satellite.")
		}
		if err != nil {
			return err
		}
		rep.Number, rep.Suffix = v.Number, v.Suffix
		t.mu.Lock()
		t.volumes = append(t.volumes, rep)
		t.mu.Unlock()
	}
	return nil
}
