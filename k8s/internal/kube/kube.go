// Package kube connects the components other than the operator to the Kubernetes API.
package kube

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
)

// Client returns an uncached client that knows only the core and storage API groups, which keeps memory use
// low.
func Client(userAgent string) (client.Client, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, storagev1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, fmt.Errorf("cannot register the Kubernetes types: %w", err)
		}
	}
	cfg, err := config.GetConfig()
	if err != nil {
		return nil, fmt.Errorf("cannot load the Kubernetes client configuration: %w", err)
	}
	cfg.UserAgent, cfg.Timeout = userAgent, 20*time.Second
	c, err := client.New(cfg, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("cannot connect to the Kubernetes API: %w", err)
	}
	return c, nil
}

// Event is a Kubernetes event that users see on an object.
type Event struct {
	Object corev1.ObjectReference
	// Type is Normal or Warning.
	Type, Reason, Message string
	// Component is the component that reports the event, and Host is its node.
	Component, Host string
}

// RecordEvent creates an event. Events for cluster-scoped objects are created in the default namespace.
func RecordEvent(ctx context.Context, c client.Client, e Event) error {
	now := metav1.NewTime(time.Now())
	namespace := e.Object.Namespace
	if namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	err := c.Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{GenerateName: e.Component + "-", Namespace: namespace},
		InvolvedObject: e.Object,
		Type:           e.Type,
		Reason:         e.Reason,
		Message:        e.Message,
		FirstTimestamp: now,
		LastTimestamp:  now,
		Count:          1,
		Source:         corev1.EventSource{Component: e.Component, Host: e.Host},
	})
	if err != nil {
		return fmt.Errorf("cannot record event %s for %s %s: %w", e.Reason, e.Object.Kind, e.Object.Name, err)
	}
	return nil
}
