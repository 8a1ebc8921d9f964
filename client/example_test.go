package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// The examples run against a real controller. On its host, root can use client.RootTokenFile instead.
func Example() {
	token, err := os.ReadFile(os.Getenv(client.TokenFileEnv))
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(client.Config{
		Controllers: []string{os.Getenv("LS_CONTROLLERS")},
		Token:       client.ParseToken(token),
	})
	if err != nil {
		log.Fatal(err)
	}
	group, err := c.ResourceGroups.Get(context.Background(), "DfltRscGrp")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(group.Name)
	// Output: DfltRscGrp
}

func ExampleDryRun() {
	reply, err := exampleClient().ResourceGroups.Create(context.Background(), v1.ResourceGroup{Name: "web"},
		client.DryRun())
	if err != nil {
		log.Fatal(err)
	}
	for _, change := range reply.Plan.Changes {
		fmt.Println(change.Action, change.Object, change.Name)
	}
	// Output: create resource-group web
}

func ExampleIsNotFound() {
	_, err := exampleClient().ResourceDefinitions.Get(context.Background(), "missing")
	fmt.Println(client.IsNotFound(err))
	// Output: true
}

func ExampleAPIError() {
	_, err := exampleClient().Nodes.Get(context.Background(), "missing")
	if failure, ok := errors.AsType[*client.APIError](err); ok {
		fmt.Println(failure.Status, failure.RCs[0].Message)
	}
	// Output: 404 Node 'missing' not found.
}

func ExampleRequireDryRun() {
	_, err := exampleClient().ResourceGroups.Delete(client.RequireDryRun(context.Background()), "web")
	fmt.Println(err)
	// Output: DELETE /v1/resource-groups/web was not sent, because it is not a dry run
}
