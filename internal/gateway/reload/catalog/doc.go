// Package catalog lists the services and routes of one generation, which is all that a gateway builds from one
// configuration. Reloads, upgrades and their dry runs use it to match the old routes to the new ones.
package catalog
