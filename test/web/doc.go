// Package web tests the web UI against complete clusters of simulated hosts. It covers links, forms and plans
// over HTTP, and user workflows in a real browser.
package web
