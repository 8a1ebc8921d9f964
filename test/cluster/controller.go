package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

// ControllerInstance is a running controller.
type ControllerInstance struct {
	ctl *ctrlserver.Controller
	// requestCtx is canceled to abort in-flight API requests before the controller stops.
	requestCtx     context.Context
	cancelRequests context.CancelFunc
	stop           context.CancelFunc
	done           chan struct{}
}

// StartController starts the controller. It blocks while another controller holds the database.
func (c *Cluster) StartController() {
	ctx, stop := context.WithCancel(context.Background())
	// A lease expires within seconds, so a controller that waits this long would wait forever.
	timeout := time.AfterFunc(10*time.Minute, stop)
	defer timeout.Stop()
	cfg := ctrlserver.Config{
		OpenStore:        func(context.Context) (store.Store, error) { return c.openStore(), nil },
		DefaultWait:      config.DefaultController().SatelliteTimeout,
		Log:              c.log,
		Version:          v1.ControllerVersion{Version: "test", RestAPIVersion: version.RestAPI},
		Dial:             c.dial,
		OpenRemote:       c.openRemote,
		ClusterTransport: c,
		Access:           c.Access,
		LogDir:           c.Dir,
		BackupDir:        c.Dir,
		Export:           c.Export,
	}
	if c.Configure != nil {
		c.Configure(&cfg)
	}
	ctl, err := ctrlserver.New(ctx, cfg)
	if err != nil {
		stop()
		c.tb.Fatalf("cannot start the controller: %v", err)
	}
	r := &ControllerInstance{ctl: ctl, stop: stop, done: make(chan struct{})}
	r.requestCtx, r.cancelRequests = context.WithCancel(ctx)
	if c.OnControllerStart != nil {
		c.OnControllerStart(ctl)
	}
	c.mu.Lock()
	c.current = r
	c.mu.Unlock()
	go func() {
		defer close(r.done)
		_ = ctl.Run(ctx)
	}()
}

// DetachController detaches the controller from the cluster without stopping it, so that a second controller
// can be started alongside it.
func (c *Cluster) DetachController() *ControllerInstance {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.current
	c.current = nil
	return r
}

// StopController shuts the controller down gracefully.
func (c *Cluster) StopController() {
	if r := c.DetachController(); r != nil {
		r.Stop()
	}
}

// LoseDatabase replaces the controller with one whose in-memory database is empty.
func (c *Cluster) LoseDatabase() {
	c.StopController()
	c.disk = mem.NewDisk()
	c.StartController()
}

// Stop shuts this instance down gracefully.
func (r *ControllerInstance) Stop() {
	r.cancelRequests()
	r.stop()
	<-r.done
}

// Controller returns the controller of this instance.
func (r *ControllerInstance) Controller() *ctrlserver.Controller { return r.ctl }

// Controller returns the running controller, or nil if there is none.
func (c *Cluster) Controller() *ctrlserver.Controller {
	if r := c.currentInstance(); r != nil {
		return r.ctl
	}
	return nil
}

func (c *Cluster) currentInstance() *ControllerInstance {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// Call sends an API request and returns the status and body of the response. If no controller is running, the
// status is 503 Service Unavailable.
func (c *Cluster) Call(method, path string, body any) (int, []byte) {
	if r := c.currentInstance(); r != nil {
		return r.Call(method, path, body)
	}
	return http.StatusServiceUnavailable, nil
}

// Call sends an API request to this controller instance.
func (r *ControllerInstance) Call(method, path string, body any) (int, []byte) {
	var in bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&in).Encode(body); err != nil {
			panic(fmt.Sprintf("cannot encode the body of %s %s: %v", method, path, err))
		}
	}
	req, err := http.NewRequestWithContext(r.requestCtx, method, path, &in)
	if err != nil {
		panic(fmt.Sprintf("cannot create the request %s %s: %v", method, path, err))
	}
	if body == nil {
		req.Body, req.ContentLength = http.NoBody, 0
	}
	// Set the fields that a server would set. httptest.NewRequest would serialize the request and parse it
	// again.
	req.RequestURI, req.RemoteAddr = path, "192.0.2.1:1234"
	w := httptest.NewRecorder()
	r.ctl.API().ServeHTTP(w, req)
	return w.Code, w.Body.Bytes()
}
