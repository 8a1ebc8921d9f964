package admission

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
)

// publishInterval is how soon the webhook works after its manifest has been applied or replaced.
const publishInterval = 30 * time.Second

// Run serves the webhook on address until ctx is done. The port stays closed until the webhook is installed.
func (h *Webhook) Run(ctx context.Context, address string) {
	for isListening := false; ctx.Err() == nil; {
		cert, err := h.publish(ctx)
		if cert != nil {
			h.cert.Store(cert)
			if !isListening {
				err = h.listen(ctx, address)
				isListening = err == nil
			}
		}
		if err != nil && ctx.Err() == nil {
			h.Log.Warn("new pods may keep the default scheduler", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(publishInterval):
		}
	}
}

func (h *Webhook) listen(ctx context.Context, address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("cannot listen for admission requests: %w", err)
	}
	srv, limited := httplimit.NewServer(l, h, 2*time.Minute, h.Log)
	context.AfterFunc(ctx, func() { _ = srv.Close() })
	go func() {
		err := srv.Serve(tls.NewListener(limited, &tls.Config{
			MinVersion:     tls.VersionTLS12,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return h.cert.Load(), nil },
		}))
		if ctx.Err() == nil {
			h.Log.Error("the webhook has stopped; new pods keep the default scheduler", "error", err)
		}
	}()
	return nil
}
