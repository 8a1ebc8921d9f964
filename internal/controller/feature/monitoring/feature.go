// Package monitoring tells people what the cluster is doing: I/O statistics, events, notifications and reports.
//
// Statistics (iostats) and events change too often for the database, so effects/monitor keeps them in memory and in a
// file. Notifications must survive a failover, so package notification groups the alerts by their root cause and queues
// them in the database, from where effects/notifier delivers them. The alerts themselves belong to the other features.
package monitoring

import "github.com/holdfast-storage/holdfast/internal/controller/feature"

// Title is the name of the feature in the API reference.
const Title = "Monitoring and notifications"

// Feature returns what the feature registers.
func Feature() feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: routes(),
		Alerts: alerts(),
	}
}
