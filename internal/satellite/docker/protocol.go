package docker

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/holdfast-storage/holdfast/client"
)

// The messages of Docker's volume plugins, see
// https://docs.docker.com/engine/extend/plugins_volume/.
type (
	request struct {
		Name string
		ID   string
		Opts map[string]string
	}
	answer struct {
		Err          string        `json:",omitempty"`
		Implements   []string      `json:",omitempty"`
		Mountpoint   string        `json:",omitempty"`
		Volume       *Volume       `json:",omitempty"`
		Volumes      []Volume      `json:",omitempty"`
		Capabilities *capabilities `json:",omitempty"`
	}
	capabilities struct{ Scope string }
)

// Volume is a volume as Docker lists it.
type Volume struct {
	Name string
	// Mountpoint is where it is mounted on this host; empty where it is not.
	Mountpoint string         `json:",omitempty"`
	Status     map[string]any `json:",omitempty"`
}

const mediaType = "application/vnd.docker.plugins.v1.2+json"

// maxRequest bounds what is read of a request.
const maxRequest = 1 << 20

// Handler answers the Docker daemon.
func (d *Driver) Handler() http.Handler {
	mux := http.NewServeMux()
	calls := map[string]func(context.Context, request) (answer, error){
		"/Plugin.Activate": func(context.Context, request) (answer, error) {
			return answer{Implements: []string{"VolumeDriver"}}, nil
		},
		"/VolumeDriver.Capabilities": func(context.Context, request) (answer, error) {
			return answer{Capabilities: &capabilities{Scope: "global"}}, nil
		},
		"/VolumeDriver.Create": func(ctx context.Context, r request) (answer, error) { return answer{}, d.Create(ctx, r.Name, r.Opts) },
		"/VolumeDriver.Remove": func(ctx context.Context, r request) (answer, error) { return answer{}, d.Remove(ctx, r.Name) },
		"/VolumeDriver.Mount": func(ctx context.Context, r request) (answer, error) {
			at, err := d.Mount(ctx, r.Name, r.ID)
			return answer{Mountpoint: at}, err
		},
		"/VolumeDriver.Unmount": func(ctx context.Context, r request) (answer, error) { return answer{}, d.Unmount(ctx, r.Name, r.ID) },
		"/VolumeDriver.Path": func(ctx context.Context, r request) (answer, error) {
			v, err := d.Get(ctx, r.Name)
			return answer{Mountpoint: v.Mountpoint}, err
		},
		"/VolumeDriver.Get": func(ctx context.Context, r request) (answer, error) {
			v, err := d.Get(ctx, r.Name)
			return answer{Volume: &v}, err
		},
		"/VolumeDriver.List": func(ctx context.Context, _ request) (answer, error) {
			all, err := d.List(ctx)
			return answer{Volumes: all}, err
		},
	}
	for path, call := range calls {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) { d.serve(w, r, call) })
	}
	return mux
}

func (d *Driver) serve(w http.ResponseWriter, r *http.Request, call func(context.Context, request) (answer, error)) {
	var in request
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&in)
	if r.ContentLength == 0 {
		err = nil
	}
	var out answer
	if err == nil {
		// Docker does not wait for ever, but what was begun has to come to its end.
		out, err = call(context.WithoutCancel(r.Context()), in)
	}
	w.Header().Set("Content-Type", mediaType)
	if err != nil {
		if !errors.Is(err, errNoVolume) { // Docker asks all drivers for each name
			d.cfg.Log.Warn("a call of Docker's has failed", "op", r.URL.Path, "volume", in.Name, "err", err)
		}
		out = answer{Err: err.Error()}
		if said, ok := errors.AsType[*client.APIError](err); ok {
			out.Err = said.Detailed()
		}
		w.WriteHeader(http.StatusInternalServerError)
	}
	_ = json.NewEncoder(w).Encode(out) // whoever has asked is gone
}
