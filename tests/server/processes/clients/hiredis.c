// For clients_test.sh.
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include <hiredis/hiredis.h>

static redisReply* Ask(redisContext* redis, const char* command) {
  static void* reply = NULL;
  freeReplyObject(reply);
  if (command != NULL) redisAppendCommand(redis, command);
  const int got = redisGetReply(redis, &reply);
  assert(got == REDIS_OK && ((redisReply*)reply)->type != REDIS_REPLY_ERROR);
  return reply;
}

int main(int argc, char** argv) {
  redisContext* redis = redisConnect("127.0.0.1", atoi(argv[argc - 1]));
  for (int i = 1; i <= 100; ++i) redisAppendCommand(redis, "INCR n");
  for (int i = 1; i <= 100; ++i) assert(Ask(redis, NULL)->integer == i);
  Ask(redis, "MULTI");
  Ask(redis, "INCR n");
  Ask(redis, "SET brief 1 PX 20");
  assert(Ask(redis, "EXEC")->element[0]->integer == 101);
  while (Ask(redis, "GET brief")->type != REDIS_REPLY_NIL) continue;
  puts("restart");
  fflush(stdout);
  getchar();
  assert(redisReconnect(redis) == REDIS_OK && Ask(redis, "INCR n")->integer == 102);
  puts("done");
  return 0;
}
