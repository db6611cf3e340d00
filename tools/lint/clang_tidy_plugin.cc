// Runs clang-tidy's checks inside the compiler: clang -fplugin=clang_tidy_plugin.so.
//
// The program clang-tidy would parse every source a second time, which takes ten times as long as
// its checks. Each finding is a compile error. Findings name the original file and line, also in
// joined sources.

#include <memory>
#include <string>
#include <vector>

#include "clang-tidy/ClangTidy.h"
#include "clang-tidy/ClangTidyModule.h"
#include "clang/AST/ASTConsumer.h"
#include "clang/AST/ASTContext.h"
#include "clang/Frontend/CompilerInstance.h"
#include "clang/Frontend/FrontendPluginRegistry.h"
#include "llvm/ADT/StringSet.h"
#include "llvm/Support/LineIterator.h"

namespace {

namespace tidy = clang::tidy;

// Both are relative to the root of the workspace, where Bazel runs the compiler.
constexpr char kOptionsFile[] = ".clang-tidy";
constexpr char kExemptFile[] = "tools/lint/clang_tidy_exempt.txt";

// Checks one translation unit, once the compiler has parsed it.
class Checker final : public clang::ASTConsumer {
 public:
  Checker(clang::CompilerInstance& compiler, const tidy::ClangTidyOptions& options,
          const llvm::MemoryBuffer& exempt)
      : compiler_(compiler),
        context_(std::make_unique<tidy::DefaultOptionsProvider>(tidy::ClangTidyGlobalOptions(),
                                                                options)),
        findings_(context_),
        engine_(new clang::DiagnosticIDs, new clang::DiagnosticOptions, &findings_,
                /*ShouldOwnClient=*/false) {
    for (llvm::line_iterator line(exempt, /*SkipBlanks=*/true, '#'); !line.is_at_end(); ++line) {
      exempt_.insert(*line);
    }
    context_.setDiagnosticsEngine(&engine_);
    checks_ = tidy::ClangTidyASTConsumerFactory(context_).createASTConsumer(
        compiler, compiler.getFrontendOpts().Inputs.front().getFile());
  }

  void HandleTranslationUnit(clang::ASTContext& tree) override {
    if (compiler_.getDiagnostics().hasErrorOccurred()) return;
    // The checks would otherwise spend most of their time in the libraries' headers.
    std::vector<clang::Decl*> scope;
    for (clang::Decl* child : tree.getTranslationUnitDecl()->noload_decls()) {
      if (IsChecked(child->getLocation())) scope.push_back(child);
    }
    tree.setTraversalScope(scope);
    checks_->HandleTranslationUnit(tree);
    tree.setTraversalScope({tree.getTranslationUnitDecl()});

    for (const tidy::ClangTidyError& finding : findings_.take()) Report(finding);
  }

 private:
  // Whether the location is in one of our own files that is neither generated nor exempt.
  bool IsChecked(clang::SourceLocation location) const {
    const clang::PresumedLoc place = compiler_.getSourceManager().getPresumedLoc(location);
    if (place.isInvalid()) return false;
    llvm::StringRef file = place.getFilename();
    file.consume_front("./");
    for (const char* outside : {"/", "<", "bazel-out/", "external/"}) {
      if (file.startswith(outside)) return false;
    }
    return !exempt_.contains(file);
  }

  clang::SourceLocation LocationOf(const clang::tooling::DiagnosticMessage& message) const {
    const auto file = compiler_.getFileManager().getFile(message.FilePath);
    if (!file) return {};
    const clang::SourceManager& sources = compiler_.getSourceManager();
    return sources.getComposedLoc(sources.translateFile(*file), message.FileOffset);
  }

  void Report(const tidy::ClangTidyError& finding) const {
    // A finding without a location is a mistake in the options.
    const clang::SourceLocation location = LocationOf(finding.Message);
    if (location.isValid() && !IsChecked(location)) return;
    clang::DiagnosticsEngine& out = compiler_.getDiagnostics();
    out.Report(location, out.getCustomDiagID(clang::DiagnosticsEngine::Error, "%0 [%1]"))
        << finding.Message.Message << finding.DiagnosticName;
    for (const clang::tooling::DiagnosticMessage& note : finding.Notes) {
      out.Report(LocationOf(note), out.getCustomDiagID(clang::DiagnosticsEngine::Note, "%0"))
          << note.Message;
    }
  }

  clang::CompilerInstance& compiler_;
  llvm::StringSet<> exempt_;
  tidy::ClangTidyContext context_;
  tidy::ClangTidyDiagnosticConsumer findings_;
  clang::DiagnosticsEngine engine_;
  std::unique_ptr<clang::ASTConsumer> checks_;
};

class CheckAction final : public clang::PluginASTAction {
 public:
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance& compiler,
                                                        llvm::StringRef /*file*/) override {
    const auto text = llvm::MemoryBuffer::getFile(kOptionsFile);
    const auto exempt = llvm::MemoryBuffer::getFile(kExemptFile);
    auto options = text ? tidy::parseConfiguration(**text) : text.getError();
    if (!options || !exempt) {
      clang::DiagnosticsEngine& out = compiler.getDiagnostics();
      out.Report(out.getCustomDiagID(clang::DiagnosticsEngine::Error, "could not read %0"))
          << (options ? kExemptFile : kOptionsFile);
      return std::make_unique<clang::ASTConsumer>();
    }
    options->HeaderFilterRegex = ".*";
    return std::make_unique<Checker>(compiler, *options, **exempt);
  }

  bool ParseArgs(const clang::CompilerInstance& /*compiler*/,
                 const std::vector<std::string>& /*arguments*/) override {
    return true;
  }

  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<CheckAction> kRegistered("holdfast-tidy", "");

}  // namespace
