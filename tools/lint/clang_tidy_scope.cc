// A plugin that makes clang-tidy look only at the files whose findings it reports.
//
// clang-tidy matches its checks against everything that a source includes, and then drops what it
// found in the libraries' headers. That is three quarters of its time.

#include <algorithm>
#include <vector>

#include "clang-tidy/ClangTidyCheck.h"
#include "clang-tidy/ClangTidyModule.h"
#include "clang-tidy/ClangTidyModuleRegistry.h"

namespace {

using clang::ast_matchers::MatchFinder;

// Finds nothing. It is called at the root of the syntax tree, before the children are visited, and
// leaves only those that stand in the files of --line-filter.
class ScopeCheck final : public clang::tidy::ClangTidyCheck {
 public:
  ScopeCheck(llvm::StringRef name, clang::tidy::ClangTidyContext* context)
      : ClangTidyCheck(name, context), files_(context->getGlobalOptions().LineFilter) {}

  void registerMatchers(MatchFinder* finder) override {
    finder->addMatcher(clang::ast_matchers::translationUnitDecl(), this);
  }

  void check(const MatchFinder::MatchResult& result) override {
    std::vector<clang::Decl*> scope;
    // Without those of the precompiled headers.
    for (clang::Decl* child : result.Context->getTranslationUnitDecl()->noload_decls()) {
      if (IsReported(*result.SourceManager, child->getLocation())) scope.push_back(child);
    }
    result.Context->setTraversalScope(scope);
  }

 private:
  bool IsReported(const clang::SourceManager& sources, clang::SourceLocation location) const {
    const clang::FileEntry* file =
        sources.getFileEntryForID(sources.getFileID(sources.getExpansionLoc(location)));
    return file != nullptr && std::any_of(files_.begin(), files_.end(), [file](const auto& listed) {
             return file->getName().endswith(listed.Name);
           });
  }

  const std::vector<clang::tidy::FileFilter> files_;
};

class ScopeModule final : public clang::tidy::ClangTidyModule {
 public:
  void addCheckFactories(clang::tidy::ClangTidyCheckFactories& factories) override {
    factories.registerCheck<ScopeCheck>("holdfast-scope");
  }
};

const clang::tidy::ClangTidyModuleRegistry::Add<ScopeModule> kRegistered("holdfast", "");

}  // namespace
