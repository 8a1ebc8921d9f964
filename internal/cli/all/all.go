// Package all registers the CLI's commands and provides its entry point. A new top-level command needs one
// line in Commands, and every command needs a line in examples.txt.
package all

import (
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/adopt"
	"github.com/holdfast-storage/holdfast/internal/cli/advise"
	"github.com/holdfast-storage/holdfast/internal/cli/apply"
	"github.com/holdfast-storage/holdfast/internal/cli/backup"
	"github.com/holdfast-storage/holdfast/internal/cli/builtin"
	"github.com/holdfast-storage/holdfast/internal/cli/cluster"
	"github.com/holdfast-storage/holdfast/internal/cli/completion"
	"github.com/holdfast-storage/holdfast/internal/cli/connection"
	"github.com/holdfast-storage/holdfast/internal/cli/controller"
	"github.com/holdfast-storage/holdfast/internal/cli/docker"
	"github.com/holdfast-storage/holdfast/internal/cli/doctor"
	"github.com/holdfast-storage/holdfast/internal/cli/drbdproxy"
	"github.com/holdfast-storage/holdfast/internal/cli/encryption"
	"github.com/holdfast-storage/holdfast/internal/cli/errorreport"
	"github.com/holdfast-storage/holdfast/internal/cli/explain"
	"github.com/holdfast-storage/holdfast/internal/cli/file"
	"github.com/holdfast-storage/holdfast/internal/cli/gateway"
	"github.com/holdfast-storage/holdfast/internal/cli/keyvalue"
	"github.com/holdfast-storage/holdfast/internal/cli/move"
	"github.com/holdfast-storage/holdfast/internal/cli/node"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
	"github.com/holdfast-storage/holdfast/internal/cli/physicalstorage"
	"github.com/holdfast-storage/holdfast/internal/cli/platform"
	"github.com/holdfast-storage/holdfast/internal/cli/reactor"
	"github.com/holdfast-storage/holdfast/internal/cli/remote"
	"github.com/holdfast-storage/holdfast/internal/cli/resource"
	"github.com/holdfast-storage/holdfast/internal/cli/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/cli/resourcegroup"
	"github.com/holdfast-storage/holdfast/internal/cli/schedule"
	"github.com/holdfast-storage/holdfast/internal/cli/scrub"
	"github.com/holdfast-storage/holdfast/internal/cli/snapshot"
	"github.com/holdfast-storage/holdfast/internal/cli/sosreport"
	"github.com/holdfast-storage/holdfast/internal/cli/status"
	"github.com/holdfast-storage/holdfast/internal/cli/storagepool"
	"github.com/holdfast-storage/holdfast/internal/cli/token"
	"github.com/holdfast-storage/holdfast/internal/cli/trash"
	"github.com/holdfast-storage/holdfast/internal/cli/upgrade"
	"github.com/holdfast-storage/holdfast/internal/cli/volume"
	"github.com/holdfast-storage/holdfast/internal/cli/volumedefinition"
	"github.com/holdfast-storage/holdfast/internal/cli/watch"
)

// Commands returns all top-level commands.
func Commands() []*cli.Command {
	return withExamples(append(append(builtin.Commands(), completion.Commands()...),
		controller.Command(),
		controller.RecoverCommand(),
		node.Command(),
		connection.NodeCommand(),
		resourcedefinition.Command(),
		resourcegroup.Command(),
		resourcegroup.VolumeGroupCommand(),
		resource.Command(),
		connection.ResourceCommand(),
		volume.Command(),
		snapshot.Command(),
		storagepool.Command(),
		storagepool.OrphanCommand(),
		volumedefinition.Command(),
		physicalstorage.Command(),
		errorreport.Command(),
		encryption.Command(),
		keyvalue.Command(),
		token.Command(),
		platform.Command(),
		advise.Command(),
		backup.Command(),
		remote.Command(),
		schedule.Command(),
		file.Command(),
		sosreport.Command(),
		sosreport.SpaceCommand(),
		drbdproxy.Command(),
		operation.Command(),
		explain.Command(),
		apply.Command(),
		apply.ExportCommand(),
		doctor.Command(),
		scrub.Command(),
		trash.Command(),
		move.Rebalance(),
		status.Command(),
		watch.Command(),
		cluster.Command(),
		adopt.Command(),
		reactor.Command(),
		docker.Command(),
		gateway.Command(),
		upgrade.Command(),
	))
}
