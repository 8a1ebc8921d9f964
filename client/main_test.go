package client_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/server"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
)

// TestMain runs a controller for the examples. It requires a token, as every controller does by default.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "client")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	tokenFile, address := filepath.Join(dir, "auth.json"), make(chan string)
	go func() {
		panic(server.Run(context.Background(), server.Config{HTTP: "127.0.0.1:0", TokenFile: tokenFile,
			OpenStore: func(context.Context) (store.Store, error) { return mem.New(), nil },
			Log:       slog.New(slog.DiscardHandler), Ready: func(addr string) { address <- addr }}))
	}()
	err = errors.Join(os.Setenv("LS_CONTROLLERS", <-address), os.Setenv(client.TokenFileEnv, tokenFile))
	if err != nil {
		panic(err)
	}
	m.Run()
}

// exampleClient returns a client like the one of the package's example.
func exampleClient() *client.Client {
	token, readErr := os.ReadFile(os.Getenv(client.TokenFileEnv))
	c, err := client.New(client.Config{Controllers: []string{os.Getenv("LS_CONTROLLERS")},
		Token: client.ParseToken(token)})
	if err := errors.Join(readErr, err); err != nil {
		panic(err)
	}
	return c
}
