// SPDX-License-Identifier: Apache-2.0
// The first step of a diagnosis: attributes the symptoms of links to the nodes that cause them.
#ifndef NODE_REPORT_CAUSES_H
#define NODE_REPORT_CAUSES_H

#include "node/report/diagnosis.h"

// Sets `recent` and the FAULTS_OF_CAUSES of each member. It needs `sorted` and `node`.
void causes_find(struct diagnosis *diagnosis);

#endif
