// Package subjects is the metadata's table of the schema registry: schemas by id, the versions of subjects, and settings.
//
// It treats the text of a schema as opaque. Parsers change with their libraries, and replicas of different releases must
// compute the same state, so package broker/schemas parses and checks compatibility before it proposes a [Change].
//
// The table keeps these rules:
//
//  1. The ids that a context gives only grow, whatever is deleted.
//  2. A schema never changes, and exists as long as some version has it.
//  3. A version exists as long as some schema refers to it.
//  4. A change applies only if the versions and the settings that it was checked against have not changed.
package subjects
