package main

import "github.com/holdfast-storage/holdfast/k8s/internal/csi/access"

// accessFlag is a flag.Value that holds a remote access policy.
type accessFlag access.Policy

// String returns the policy in the syntax of a storage class parameter.
func (a *accessFlag) String() string {
	if len(*a) == 0 {
		return "true"
	}
	return access.Policy(*a).String()
}

// Set parses the policy.
func (a *accessFlag) Set(s string) error {
	p, err := access.Parse(s)
	*a = accessFlag(p)
	return err
}
