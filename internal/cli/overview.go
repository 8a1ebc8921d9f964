package cli

// overview is the help that "holdfast --help" prints. It must fit a terminal of 80 columns and 24 lines.
const overview = `Holdfast manages replicated block storage.   usage: holdfast COMMAND [options]

Start        cluster init --local          make this host a cluster of one node
             status                        show health and alerts
Volumes      volume create NAME SIZE       create a volume
             volume list                   list volumes; 'volume show' for one
             volume mount NAME DIR         mount it here; see 'volume unmount'
             volume resize NAME SIZE       grow it
             volume set NAME               change replicas, group or protection
             volume clone NAME NEW         copy it
             volume move NAME --to NODE    move a replica to another node
             volume delete NAME            delete it; see 'volume undelete'
Protect      snapshot create NAME SNAP     take a snapshot
             snapshot restore NAME SNAP    go back to it, or copy it with --to
             remote create s3              add a bucket for backups
             backup create REMOTE NAME     back up; see 'backup restore'
Cluster      node list                     list nodes; see 'node --help'
             storage-pool list             show free space
Diagnose     doctor                        find and repair replication faults
             explain resource NAME         show what a volume waits for

Add --help for options, --dry-run for a preview, or --json for scripts.
'holdfast help --all' lists all commands and options.
`
