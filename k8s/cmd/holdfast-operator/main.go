// Command holdfast-operator deploys and manages the storage cluster that a LinstorCluster and its related
// custom resources describe.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgo "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/reconcile"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler/admission"
)

var version = "dev"

func main() {
	namespace := flag.String("namespace", os.Getenv("POD_NAMESPACE"), "namespace in which the storage cluster runs")
	healthAddr := flag.String("health-probe-bind-address", ":8081", "listen address for /healthz and /readyz")
	metricsAddr := flag.String("metrics-bind-address", "0", "listen address for /metrics; 0 disables metrics")
	leaderElect := flag.Bool("leader-elect", false,
		"enable leader election, so that only one of several operators is active")
	var level slog.Level
	flag.TextVar(&level, "log-level", slog.LevelInfo, "debug, info, warn or error")
	images := map[string]string{}
	flag.Func("image", "override a default image, as NAME=IMAGE; may be repeated", func(s string) error {
		name, image, ok := strings.Cut(s, "=")
		if !ok {
			return fmt.Errorf("%q is not of the form NAME=IMAGE", s)
		}
		images[name] = image
		return nil
	})
	flag.Parse()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctrl.SetLogger(logr.FromSlogHandler(log.Handler()))
	if err := run(*namespace, *healthAddr, *metricsAddr, *leaderElect, images); err != nil {
		log.Error("operator failed", "error", err)
		os.Exit(1)
	}
}

func run(namespace, healthAddr, metricsAddr string, leaderElect bool, images map[string]string) error {
	if namespace == "" {
		return fmt.Errorf("namespace is missing: set --namespace or POD_NAMESPACE")
	}
	scheme := runtime.NewScheme()
	if err := clientgo.AddToScheme(scheme); err != nil {
		return fmt.Errorf("cannot register the Kubernetes types: %w", err)
	}
	if err := v1.AddToScheme(scheme); err != nil {
		return fmt.Errorf("cannot register the operator's types: %w", err)
	}
	cfg, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("cannot load the Kubernetes client configuration: %w", err)
	}
	m, err := ctrl.NewManager(cfg, ctrl.Options{
		Scheme:                        scheme,
		HealthProbeBindAddress:        healthAddr,
		Metrics:                       metrics.Options{BindAddress: metricsAddr},
		LeaderElection:                leaderElect,
		LeaderElectionID:              "holdfast-operator",
		LeaderElectionNamespace:       namespace,
		LeaderElectionReleaseOnCancel: true,
		// Volumes do not depend on the operator, so its lease is renewed infrequently.
		LeaseDuration: new(time.Minute),
		RenewDeadline: new(40 * time.Second),
		RetryPeriod:   new(15 * time.Second),
		// Nodes and the operator's custom resources are cluster-scoped; everything else is in the namespace.
		Cache: cache.Options{
			DefaultNamespaces: map[string]cache.Config{namespace: {}},
			DefaultTransform:  cache.TransformStripManagedFields(),
			ByObject: map[client.Object]cache.ByObject{
				&corev1.Node{}:             {Transform: reconcile.TrimNode},
				&corev1.PersistentVolume{}: {Transform: reconcile.TrimVolume},
				&corev1.Pod{}:              {Label: reconcile.ComponentPodSelector(), Transform: reconcile.TrimPod},
			},
		},
		Client: client.Options{Cache: &client.CacheOptions{
			DisableFor: []client.Object{&corev1.Secret{}, &corev1.PersistentVolumeClaim{}},
		}},
	})
	if err != nil {
		return fmt.Errorf("cannot create the controller manager: %w", err)
	}
	ctx := ctrl.SetupSignalHandler()
	self, err := inspectOperatorPod(ctx, m.GetAPIReader(), client.ObjectKey{
		Namespace: namespace,
		Name:      os.Getenv("POD_NAME"),
	})
	if err != nil {
		return err
	}
	err = reconcile.Setup(m, reconcile.Common{
		Client:           m.GetClient(),
		Namespace:        namespace,
		Images:           images,
		Operator:         self,
		RenderCache:      &manifest.Cache{},
		NewStorageClient: newStorageClient,
	})
	if err != nil {
		return err
	}
	return start(ctx, m, namespace)
}

// start runs the manager, its probes and the scheduler's webhook until ctx is done.
func start(ctx context.Context, m ctrl.Manager, namespace string) error {
	// A cache would hold the claims of the whole cluster, and a rate limit would make the webhook miss its timeout.
	cfg := rest.CopyConfig(m.GetConfig())
	cfg.QPS = -1
	uncached, err := client.New(cfg, client.Options{Scheme: m.GetScheme(), Mapper: m.GetRESTMapper()})
	if err != nil {
		return fmt.Errorf("cannot create the webhook's client: %w", err)
	}
	webhook := &admission.Webhook{Kube: uncached, Log: slog.New(logr.ToSlogHandler(ctrl.Log)), Namespace: namespace}
	go webhook.Run(ctx, ":9443")
	if err := m.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return fmt.Errorf("cannot serve /healthz: %w", err)
	}
	if err := m.AddReadyzCheck("ping", healthz.Ping); err != nil {
		return fmt.Errorf("cannot serve /readyz: %w", err)
	}
	return m.Start(ctx)
}

// inspectOperatorPod returns the operator's image and its pod's pull secrets. Secrets that do not exist are
// left out.
func inspectOperatorPod(
	ctx context.Context, c client.Reader, key client.ObjectKey,
) (self manifest.Operator, err error) {
	if key.Name == "" {
		return self, nil
	}
	pod := &corev1.Pod{}
	if err := c.Get(ctx, key, pod); err != nil {
		return self, fmt.Errorf("cannot get the operator's pod: %w", err)
	}
	for _, container := range pod.Spec.Containers {
		if container.Name == "manager" {
			self.Image = container.Image
		}
	}
	for _, s := range pod.Spec.ImagePullSecrets {
		err := c.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: s.Name}, &corev1.Secret{})
		if client.IgnoreNotFound(err) != nil {
			return self, fmt.Errorf("cannot get pull secret %s: %w", s.Name, err)
		}
		if err == nil {
			self.PullSecrets = append(self.PullSecrets, s.Name)
		}
	}
	return self, nil
}

func newStorageClient(controllers, token string, certificates *tls.Config) (*storage.Client, error) {
	return storage.New(storage.Config{
		Controllers: []string{controllers},
		Token:       token,
		TLS:         certificates,
		UserAgent:   "holdfast-operator/" + version,
	})
}
