package model

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// Records of format 1 are migrated whenever they are read, because they remain in database backups, in the change log
// and on the nodes. A record is stored in the current format with its next change. store.Format keeps older
// controllers, which would ignore the renamed fields, from using the database.

// renamedFields maps, for each type, the names of its fields in format 1 to their current names.
var renamedFields = map[reflect.Type]map[string]string{
	reflect.TypeFor[Definition]():          {"Unsnapped": "AutoSnapshotFailure"},
	reflect.TypeFor[AutoSnapshotFailure](): {"Why": "Reason"},
	reflect.TypeFor[Rollback](): {
		"Safety":   "SafetySnapshot",
		"Lacking":  "MissingReplicas",
		"Restored": "RestoredUUIDs",
		"Blocked":  "BlockedReason",
	},
	reflect.TypeFor[DRBDDefinition](): {"Former": "FormerPeers"},
	reflect.TypeFor[FormerPeer](): {
		"Order": "Sequence",
		"Again": "SecondPass",
		"Disk":  "HadDisk",
	},
	reflect.TypeFor[Resize](): {
		"EndKiB": "PreviousEndKiB",
		"Disks":  "DiskUUIDs",
		"Node":   "Coordinator",
	},
	reflect.TypeFor[Resource](): {
		"Standby":    "BorrowedSharedSpace",
		"Deletions":  "DeletionCount",
		"Removals":   "DiskRemovalCount",
		"FormerDisk": "MayHaveFormerDisk",
	},
	reflect.TypeFor[ReplicaDRBD](): {
		"Retract":       "RetractDiscard",
		"Trust":         "MarkUpToDate",
		"RejoinOrdered": "RepairRequested",
		"Yield":         "PendingDiscard",
	},
	reflect.TypeFor[ReconnectAttempts](): {
		"Situation": "StateKey",
		"Times":     "Count",
	},
	reflect.TypeFor[PendingDiscard](): {
		"To":      "Survivors",
		"Ordered": "Requested",
		"Used":    "Modified",
	},
	reflect.TypeFor[Membership](): {
		"Unannounced": "DiskHiddenFrom",
		"Apart":       "Isolated",
	},
	reflect.TypeFor[Isolation](): {"Why": "Reason"},
	reflect.TypeFor[Node](): {
		"Active":  "ActiveInterface",
		"Adopted": "HostReplacedAt",
	},
	reflect.TypeFor[Controller](): {"Crypt": "WrappedKey"},
	reflect.TypeFor[SnapshotDefinition](): {
		"Automatic": "ScheduledAt",
		"Same":      "ReplicasIdentical",
	},
	reflect.TypeFor[Origin](): {
		"Same":      "DataID",
		"MetaApart": "ExternalMetadata",
	},
	reflect.TypeFor[Remote]():   {"Holdfast": "RunsHoldfast"},
	reflect.TypeFor[Damage]():   {"Why": "Reason"},
	reflect.TypeFor[Schedule](): {"DrillCron": "RestoreTestCron"},
	reflect.TypeFor[Target]():   {"Replaces": "ReplacedChecksum"},
	reflect.TypeFor[Transfer](): {
		"Own":    "OwnsSnapshot",
		"Wanted": "PreferredNode",
		"Try":    "Retries",
		"Made":   "CreatedDefinition",
		"Begun":  "Requested",
	},
	reflect.TypeFor[LinstorReceiver](): {"Call": "CallbackID"},
	reflect.TypeFor[LinstorSender](): {
		"Call": "CallbackID",
		"Told": "Notified",
	},
}

// migrate converts the encoding of a value of type t to the current format.
func migrate(data []byte, t reflect.Type) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber() // a float64 would round large integers
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	migrateValue(value, t)
	return json.Marshal(value)
}

func migrateValue(value any, t reflect.Type) {
	object, _ := value.(map[string]any)
	list, _ := value.([]any)
	switch t.Kind() {
	case reflect.Pointer:
		migrateValue(value, t.Elem())
	case reflect.Slice, reflect.Array:
		for _, element := range list {
			migrateValue(element, t.Elem())
		}
	case reflect.Map:
		for _, element := range object {
			migrateValue(element, t.Elem())
		}
	case reflect.Struct:
		if object != nil {
			migrateStruct(object, t)
		}
	default: // it has no fields
	}
}

func migrateStruct(object map[string]any, t reflect.Type) {
	for former, current := range renamedFields[t] {
		if value, ok := object[former]; ok {
			object[current] = value
			delete(object, former)
		}
	}
	if args, ok := object["Args"].(map[string]any); ok && t == reflect.TypeFor[Operation]() {
		kind, _ := object["Kind"].(string)
		object["Params"] = formerArgs(args).params(kind)
	}
	for field := range t.Fields() {
		if field.Anonymous {
			migrateValue(object, field.Type)
		} else if value, ok := object[field.Name]; ok {
			migrateValue(value, field.Type)
		}
	}
}

// formerArgs are the parameters of an operation in format 1, in which all were strings.
type formerArgs map[string]any

func (a formerArgs) text(name string) string {
	text, _ := a[name].(string)
	return text
}

func (a formerArgs) number(name string) int {
	n, _ := strconv.Atoi(a.text(name)) // 0 if it is not set
	return n
}

func (a formerArgs) params(kind string) (p OperationParams) {
	switch kind {
	case "clone":
		p.Clone = a.clone()
	case "rollback":
		p.Rollback = RollbackParams{Snapshot: a.text("snapshot"), Safety: a.text("safety"),
			Transfer: a.text("transfer")}
	case "restore-all":
		p.Batch = BatchParams{Total: a.number("total"), Succeeded: a.number("done"),
			Failed: strings.Fields(a.text("failed"))}
	case "gateway":
		p.Gateway = GatewayParams{Kind: a.text("kind"), ID: a.text("id"), Goal: a.text("goal")}
	case "maintenance-start", "maintenance-end":
		since, _ := time.Parse(time.RFC3339, a.text("ready-since")) // zero if it is not set
		p.Maintenance = MaintenanceParams{Force: a.text("force") != "", AfterRestart: a.text("after-restart") != "",
			Services: strings.Fields(a.text("services")), ReadySince: since}
	default:
		p.Moves = MoveParams{Count: a.number("moves"), Drained: Location{Node: a.text("node"), Pool: a.text("pool")}}
	}
	return p
}

func (a formerArgs) clone() CloneParams {
	out := CloneParams{Pool: a.text("pool"), Nodes: strings.Fields(a.text("nodes")), Passphrases: map[int]string{},
		SizesKiB: map[int]int64{}}
	for name := range a {
		field, suffix, _ := strings.Cut(name, "/")
		volume, _ := strconv.Atoi(suffix)
		switch field {
		case "key":
			out.Passphrases[volume] = a.text(name)
		case "size":
			out.SizesKiB[volume] = int64(a.number(name))
		}
	}
	return out
}
