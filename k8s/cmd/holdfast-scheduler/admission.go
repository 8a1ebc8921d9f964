package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler/admission"
)

const (
	admissionAddress = ":9443"
	// publishInterval is how soon the certificate is restored after the webhook's manifest has been replaced.
	publishInterval = 30 * time.Second
)

// serveAdmission serves the webhook that assigns the scheduler to pods, until ctx is done.
func serveAdmission(ctx context.Context, h *admission.Webhook) error {
	cert, err := admission.NewCertificate(h.Namespace)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", admissionAddress)
	if err != nil {
		return fmt.Errorf("cannot listen for admission requests: %w", err)
	}
	go func() {
		for ctx.Err() == nil {
			if err := admission.Publish(ctx, h.Kube, cert); err != nil {
				h.Log.Warn("new pods may keep the default scheduler", "error", err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(publishInterval):
			}
		}
	}()
	return serve(ctx, l, h, &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12})
}
