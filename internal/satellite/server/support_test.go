package server

import (
	"context"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// cryptoHost is a host that provides only /proc/crypto.
type cryptoHost struct {
	hostio.Host
	text string
}

func (c cryptoHost) ReadFile(context.Context, string) ([]byte, error) { return []byte(c.text), nil }

// TestKernelHashes checks that ciphers are omitted and that hashes are listed under both of their names.
func TestKernelHashes(t *testing.T) {
	text := "name         : crct10dif\ndriver       : crct10dif-pclmul\ntype         : shash\n\n" +
		"name         : cbc(aes)\ndriver       : cbc-aes-aesni\ntype         : skcipher\n\n" +
		"name         : sha256\ndriver       : sha256-generic\ntype         : shash\n"
	got := kernelHashes(t.Context(), cryptoHost{text: text})
	if want := []string{"crct10dif", "crct10dif-pclmul", "sha256", "sha256-generic"}; !slices.Equal(got, want) {
		t.Errorf("hash algorithms are %v, want %v", got, want)
	}
}
