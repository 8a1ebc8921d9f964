// Package kubetest provides helpers for tests that use the Kubernetes API, such as a client that enforces the
// RBAC rules of a manifest. It is never linked into a product binary.
package kubetest

import (
	"context"
	"os"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"
)

// TB is the subset of testing.TB that this package uses.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

type authorizer struct {
	tb     TB
	scheme *runtime.Scheme
	file   string
	rules  []rbacv1.PolicyRule
}

// EnforceRBAC returns a client that rejects requests which the roles in a manifest do not allow, and reports
// them as test errors.
func EnforceRBAC(tb TB, c client.WithWatch, manifest string) client.WithWatch {
	tb.Helper()
	data, err := os.ReadFile(manifest)
	if err != nil {
		tb.Fatalf("%v", err)
	}
	d := &authorizer{tb: tb, scheme: c.Scheme(), file: manifest}
	for text := range strings.SplitSeq(string(data), "\n---\n") {
		role := &rbacv1.ClusterRole{}
		if err := yaml.Unmarshal([]byte(text), role); err != nil {
			tb.Fatalf("%s: %v", manifest, err)
		}
		d.rules = append(d.rules, role.Rules...)
	}
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object,
			opts ...client.GetOption) error {
			if err := d.authorize("get", o); err != nil {
				return err
			}
			return c.Get(ctx, key, o, opts...)
		},
		List: func(ctx context.Context, c client.WithWatch, o client.ObjectList, opts ...client.ListOption) error {
			if err := d.authorize("list", o); err != nil {
				return err
			}
			return c.List(ctx, o, opts...)
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if err := d.authorize("create", o); err != nil {
				return err
			}
			return c.Create(ctx, o, opts...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			if err := d.authorize("delete", o); err != nil {
				return err
			}
			return c.Delete(ctx, o, opts...)
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			if err := d.authorize("update", o); err != nil {
				return err
			}
			return c.Update(ctx, o, opts...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch,
			opts ...client.PatchOption) error {
			if err := d.authorize("patch", o); err != nil {
				return err
			}
			return c.Patch(ctx, o, p, opts...)
		},
	})
}

func (d *authorizer) authorize(verb string, o runtime.Object) error {
	kind, err := apiutil.GVKForObject(o, d.scheme)
	if err != nil {
		return err
	}
	kind.Kind = strings.TrimSuffix(kind.Kind, "List")
	gvr, _ := meta.UnsafeGuessKindToResource(kind)
	for _, r := range d.rules {
		if slices.Contains(r.APIGroups, gvr.Group) && slices.Contains(r.Resources, gvr.Resource) &&
			slices.Contains(r.Verbs, verb) {
			return nil
		}
	}
	d.tb.Errorf("%s does not allow the verb %s on %s", d.file, verb, gvr.Resource)
	return apierrors.NewForbidden(schema.GroupResource{Group: gvr.Group, Resource: gvr.Resource}, "", nil)
}
