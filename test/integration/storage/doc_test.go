// Package storage_test tests storage providers and layer stacks from the API down to the simulated hosts of
// an in-process cluster: encryption, caches, NVMe, EBS, shared pools, unreplicated disks, and volumes that
// LINSTOR created.
package storage_test
