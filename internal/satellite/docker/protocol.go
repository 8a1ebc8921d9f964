package docker

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/holdfast-storage/holdfast/client"
)

// Messages of Docker's volume plugin protocol; see https://docs.docker.com/engine/extend/plugins_volume/.
type (
	request struct {
		Name string
		ID   string
		Opts map[string]string
	}
	response struct {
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
	// Mountpoint is the volume's directory on this host, or empty if it is not mounted.
	Mountpoint string         `json:",omitempty"`
	Status     map[string]any `json:",omitempty"`
}

const mediaType = "application/vnd.docker.plugins.v1.2+json"

// maxRequestBytes is the maximum size of a request body.
const maxRequestBytes = 1 << 20

// Handler returns the HTTP handler for the Docker daemon's requests.
func (d *Driver) Handler() http.Handler {
	mux := http.NewServeMux()
	handlers := map[string]func(context.Context, request) (response, error){
		"/Plugin.Activate": func(context.Context, request) (response, error) {
			return response{Implements: []string{"VolumeDriver"}}, nil
		},
		"/VolumeDriver.Capabilities": func(context.Context, request) (response, error) {
			return response{Capabilities: &capabilities{Scope: "global"}}, nil
		},
		"/VolumeDriver.Create": func(ctx context.Context, r request) (response, error) {
			return response{}, d.Create(ctx, r.Name, r.Opts)
		},
		"/VolumeDriver.Remove": func(ctx context.Context, r request) (response, error) {
			return response{}, d.Remove(ctx, r.Name)
		},
		"/VolumeDriver.Mount": func(ctx context.Context, r request) (response, error) {
			dir, err := d.Mount(ctx, r.Name, r.ID)
			return response{Mountpoint: dir}, err
		},
		"/VolumeDriver.Unmount": func(ctx context.Context, r request) (response, error) {
			return response{}, d.Unmount(ctx, r.Name, r.ID)
		},
		"/VolumeDriver.Path": func(ctx context.Context, r request) (response, error) {
			v, err := d.Get(ctx, r.Name)
			return response{Mountpoint: v.Mountpoint}, err
		},
		"/VolumeDriver.Get": func(ctx context.Context, r request) (response, error) {
			v, err := d.Get(ctx, r.Name)
			return response{Volume: &v}, err
		},
		"/VolumeDriver.List": func(ctx context.Context, _ request) (response, error) {
			all, err := d.List(ctx)
			return response{Volumes: all}, err
		},
	}
	for path, handle := range handlers {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) { d.serve(w, r, handle) })
	}
	return mux
}

func (d *Driver) serve(
	w http.ResponseWriter, r *http.Request, handle func(context.Context, request) (response, error),
) {
	var in request
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&in)
	if r.ContentLength == 0 {
		err = nil
	}
	var out response
	if err == nil {
		// Docker's request may time out, but an operation that has started must run to completion.
		out, err = handle(context.WithoutCancel(r.Context()), in)
	}
	w.Header().Set("Content-Type", mediaType)
	if err != nil {
		if !errors.Is(err, errNoVolume) { // Docker asks every driver about every name
			d.cfg.Log.Warn("Docker request failed", "op", r.URL.Path, "volume", in.Name, "err", err)
		}
		out = response{Err: err.Error()}
		if apiErr, ok := errors.AsType[*client.APIError](err); ok {
			out.Err = apiErr.Detailed()
		}
		w.WriteHeader(http.StatusInternalServerError)
	}
	_ = json.NewEncoder(w).Encode(out) // fails only if Docker has disconnected
}
